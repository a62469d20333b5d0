// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "base/mutex.h"
#include "monitoring/metrics.h"

namespace dnvme::daemon {

/// The HTTP server for Prometheus, with its own threads. If the address is not available, it logs
/// that once and keeps trying, because the node must serve I/O regardless. Thread-safe.
class MetricsEndpoint {
  public:
    using Source = std::function<MetricFamilies()>;

    /// @p address is ADDRESS:PORT. If it is empty, this object does nothing.
    explicit MetricsEndpoint(std::string address);
    MetricsEndpoint(const MetricsEndpoint&) = delete;
    MetricsEndpoint& operator=(const MetricsEndpoint&) = delete;
    ~MetricsEndpoint();

    /// Replaces the source, which may be null. Returns when no scrape uses the previous one.
    void set_source(Source source);

  private:
    class Collector;

    void run();
    /// Returns false if the destructor has begun.
    bool wait_for_retry();

    const std::string address_;
    const std::shared_ptr<Collector> collector_;
    Mutex mutex_;
    CondVar stopped_;
    bool is_stopped_ DNVME_GUARDED_BY(mutex_) = false;
    std::thread thread_;
};

}  // namespace dnvme::daemon
