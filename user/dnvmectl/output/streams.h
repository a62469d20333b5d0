// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <istream>
#include <ostream>

namespace dnvme::ctl {

/// The standard streams and their terminal properties.
struct Streams {
    std::istream& in;
    std::ostream& out;
    std::ostream& err;
    bool in_is_terminal = false;
    bool err_is_terminal = false;
    bool colour = false;           ///< use colours on out
    std::size_t err_columns = 80;  ///< width of the terminal behind err
};

/// Returns the streams of this process. Colours need a terminal and an unset or empty NO_COLOR.
Streams process_streams();

}  // namespace dnvme::ctl
