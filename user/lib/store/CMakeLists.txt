# SPDX-License-Identifier: Apache-2.0
# The cluster store on SQLite or etcd, with leader election, backup and the rollback guard.
find_package(nlohmann_json REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(ZLIB REQUIRED)
pkg_check_modules(sqlite3 REQUIRED IMPORTED_TARGET sqlite3)
find_library(DNVME_SQLITECPP SQLiteCpp REQUIRED)
dnvme_add_component(store
    USES model
    LIBRARIES dnvme_etcd nlohmann_json::nlohmann_json ${DNVME_SQLITECPP} PkgConfig::sqlite3
              OpenSSL::Crypto ZLIB::ZLIB)
