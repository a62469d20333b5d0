// SPDX-License-Identifier: Apache-2.0
#include "sys/run_beside.h"

#include <deque>
#include <optional>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "base/mutex.h"

namespace dnvme::sys {
namespace {

using Take = std::function<Status(std::size_t)>;

/// Threads that take steps, no more than are needed at the same time.
class Hands {
  public:
    explicit Hands(const Take& take) : take_(take) {}
    Hands(const Hands&) = delete;
    Hands& operator=(const Hands&) = delete;
    ~Hands() {
        {
            const MutexLock lock(mutex_);
            ends_ = true;
        }
        begun_.notify_all();
        for (std::thread& thread : threads_)
            thread.join();
    }

    void begin(std::size_t step) {
        {
            const MutexLock lock(mutex_);
            todo_.push_back(step);
        }
        begun_.notify_one();
        if (++busy_ > threads_.size())
            threads_.emplace_back([this] { work(); });
    }
    /// How many steps were begun and not handed out by wait().
    [[nodiscard]] std::size_t busy() const { return busy_; }
    /// The next one that is done. Precondition: some are under way.
    std::pair<std::size_t, Status> wait() {
        const MutexLock lock(mutex_);
        while (done_.empty())
            ended_.wait(mutex_);
        auto next = std::move(done_.front());
        done_.pop_front();
        busy_--;
        return next;
    }

  private:
    void work() {
        while (const auto step = next()) {
            Status done = take_(*step);
            {
                const MutexLock lock(mutex_);
                done_.emplace_back(*step, std::move(done));
            }
            ended_.notify_one();
        }
    }
    std::optional<std::size_t> next() {
        const MutexLock lock(mutex_);
        while (todo_.empty() && !ends_)
            begun_.wait(mutex_);
        if (todo_.empty())
            return std::nullopt;
        const std::size_t step = todo_.front();
        todo_.pop_front();
        return step;
    }

    const Take& take_;
    std::size_t busy_ = 0;
    std::vector<std::thread> threads_;
    Mutex mutex_;
    CondVar begun_;
    CondVar ended_;
    std::deque<std::size_t> todo_ DNVME_GUARDED_BY(mutex_);
    std::deque<std::pair<std::size_t, Status>> done_ DNVME_GUARDED_BY(mutex_);
    bool ends_ DNVME_GUARDED_BY(mutex_) = false;
};

class Run {
  public:
    Run(const plan::Batch& batch, const Take& take, Overseer& overseer)
        : take_(take), overseer_(overseer), followers_(batch.size()), missing_(batch.size()) {
        for (std::size_t step = 0; step < batch.size(); step++) {
            missing_[step] = batch[step].size();
            for (const std::size_t before : batch[step])
                followers_[before].push_back(step);
            if (batch[step].empty())
                ready_.insert(step);
        }
    }

    void run() {
        Hands hands(take_);
        while (!ready_.empty() || hands.busy() > 0) {
            if (ready_.empty() || hands.busy() == kHands) {
                const auto [step, done] = hands.wait();
                finish(step, done);
                continue;
            }
            const std::size_t step = *ready_.begin();
            ready_.erase(ready_.begin());
            if (!overseer_.may_take(step))
                let_follow(step);
            else if (ready_.empty() && hands.busy() == 0)
                finish(step, take_(step));  // one at a time needs no thread
            else
                hands.begin(step);
        }
    }

  private:
    void finish(std::size_t step, const Status& done) {
        overseer_.took(step, done);
        let_follow(step);
    }
    void let_follow(std::size_t step) {
        for (const std::size_t follower : followers_[step]) {
            if (--missing_[follower] == 0)
                ready_.insert(follower);
        }
    }

    const Take& take_;
    Overseer& overseer_;
    std::vector<std::vector<std::size_t>> followers_;
    std::vector<std::size_t> missing_;  ///< how many steps each one still waits for
    std::set<std::size_t> ready_;
};

}  // namespace

void run_beside(const plan::Batch& batch, const Take& take, Overseer& overseer) {
    Run(batch, take, overseer).run();
}

}  // namespace dnvme::sys
