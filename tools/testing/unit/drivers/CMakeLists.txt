# SPDX-License-Identifier: Apache-2.0
# The drivers, on simulated nodes. Tests with real devices are in cluster/cases/drivers.
cmake_path(GET CMAKE_CURRENT_SOURCE_DIR PARENT_PATH unit)
foreach(name csi_controller kubernetes cinder)
    add_test(NAME drivers.${name}
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
    set_tests_properties(drivers.${name} PROPERTIES
                         ENVIRONMENT PYTHONPATH=${unit}/dnvmectl:${unit}/../cluster/guest
                         SKIP_REGULAR_EXPRESSION "OK \\(skipped=")
endforeach()
set_tests_properties(drivers.kubernetes drivers.cinder PROPERTIES LABELS full)
