// SPDX-License-Identifier: Apache-2.0
#include "csi/server.h"

int main(int argc, char** argv) {
    return dnvme::csi::run_server(argc, argv);
}
