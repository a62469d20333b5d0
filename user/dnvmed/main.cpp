// SPDX-License-Identifier: Apache-2.0
#include "start.h"

int main(int argc, char** argv) {
    return dnvme::daemon::start(argc, argv);
}
