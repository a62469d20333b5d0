// SPDX-License-Identifier: Apache-2.0
#include "monitoring/endpoint.h"

#include <chrono>
#include <exception>
#include <utility>
#include <vector>

#include <prometheus/collectable.h>
#include <prometheus/exposer.h>
#include <spdlog/spdlog.h>

namespace dnvme::daemon {

namespace {

constexpr std::chrono::seconds kListenRetry{5};

/// Returns null if the address is not available. The library does not report why.
std::unique_ptr<prometheus::Exposer> try_listen(const std::string& address) try {
    return std::make_unique<prometheus::Exposer>(std::vector<std::string>{
        "listening_ports", address, "num_threads", "4", "request_timeout_ms", "5000"});
} catch (const std::exception&) {
    return nullptr;
}

}  // namespace

/// Scrapes run one at a time, so they never take more than one processor.
class MetricsEndpoint::Collector final : public prometheus::Collectable {
  public:
    void set_source(Source source) {
        MutexLock lock(mutex_);
        source_ = std::move(source);
    }

    MetricFamilies Collect() const override {
        MutexLock lock(mutex_);
        return source_ ? source_() : MetricFamilies();
    }

  private:
    mutable Mutex mutex_;
    Source source_ DNVME_GUARDED_BY(mutex_);
};

MetricsEndpoint::MetricsEndpoint(std::string address)
    : address_(std::move(address)), collector_(std::make_shared<Collector>()) {
    if (!address_.empty()) {
        thread_ = std::thread([this] { run(); });
    }
}

MetricsEndpoint::~MetricsEndpoint() {
    {
        MutexLock lock(mutex_);
        is_stopped_ = true;
        stopped_.notify_all();
    }
    if (thread_.joinable()) {
        thread_.join();
    }
}

void MetricsEndpoint::set_source(Source source) {
    collector_->set_source(std::move(source));
}

void MetricsEndpoint::run() {
    auto server = try_listen(address_);
    if (!server) {
        spdlog::error(
            "cannot serve the metrics on {}: free that port, add that address, or change "
            "metrics.listen; dnvmed keeps trying",
            address_);
    }
    while (!server) {
        if (!wait_for_retry()) {
            return;
        }
        server = try_listen(address_);
    }
    server->RegisterCollectable(collector_);
    spdlog::info("serving the metrics on http://{}/metrics", address_);
    MutexLock lock(mutex_);
    while (!is_stopped_) {
        stopped_.wait(mutex_);
    }
}

bool MetricsEndpoint::wait_for_retry() {
    const auto deadline = std::chrono::steady_clock::now() + kListenRetry;
    MutexLock lock(mutex_);
    while (!is_stopped_ && std::chrono::steady_clock::now() < deadline) {
        stopped_.wait_until(mutex_, deadline);
    }
    return !is_stopped_;
}

}  // namespace dnvme::daemon
