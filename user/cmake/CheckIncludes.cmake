# SPDX-License-Identifier: Apache-2.0
# Fails if one of @files includes a header of ours that is not among @visible. @roots are the
# include directories. dnvme_add_component() runs this script.
cmake_minimum_required(VERSION 3.25)

foreach(file IN LISTS files)
    cmake_path(GET file PARENT_PATH folder)
    file(STRINGS ${file} lines REGEX "^#include [\"<]")
    foreach(line IN LISTS lines)
        string(REGEX REPLACE "^#include .([^\">]+).*" "\\1" name "${line}")
        foreach(root IN LISTS folder roots)
            cmake_path(SET header NORMALIZE ${root}/${name})
            if(EXISTS ${header} AND NOT IS_DIRECTORY ${header} AND NOT header IN_LIST visible)
                message(SEND_ERROR "${file} includes ${name}, which belongs to a component that it "
                                   "may not use. See USES in the CMakeLists.txt of its component.")
            endif()
        endforeach()
    endforeach()
endforeach()
