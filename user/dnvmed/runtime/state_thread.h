// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <functional>
#include <future>
#include <memory>

#include <systemd/sd-event.h>

#include "base/mutex.h"
#include "base/result.h"

namespace dnvme::daemon {

/// The error for a request that was still queued when the daemon stopped.
tl::unexpected<Error> stopping();

/// Converts @p done, the return value of an sd-event call, to a Status. @p what describes the call.
Status check_event(int done, const char* what);

/// The event loop of the thread that owns the daemon's state. It runs posted tasks one at a time.
/// The thread that calls run() becomes the state thread.
class StateThread {
  public:
    using Task = std::function<void()>;

    static Result<std::unique_ptr<StateThread>> make();
    StateThread(const StateThread&) = delete;
    StateThread& operator=(const StateThread&) = delete;
    ~StateThread();

    /// Queues @p task. After the loop has ended, the task is destroyed without running. Any thread.
    void post(Task task);

    /// Runs @p question in the state thread and waits for the result. Any other thread.
    template <class T>
    Result<T> ask(std::function<Result<T>()> question);

    /// Makes SIGTERM and SIGINT end run(). Call this before any other thread starts, so that all
    /// threads inherit the signal mask.
    Status stop_on_signals();

    /// Runs the loop until stop(), then destroys the tasks that are still queued.
    Status run();
    /// Ends run(). State thread only.
    void stop();
    /// The sd-event loop, for runtime/event_sources.h.
    [[nodiscard]] sd_event* loop() const { return loop_; }

  private:
    StateThread() = default;
    Status set_up();
    void run_next();
    void close();

    static int on_posted(sd_event_source* source, int fd, unsigned events, void* self);

    sd_event* loop_ = nullptr;
    int wake_fd_ = -1;  ///< eventfd that counts the queued tasks

    Mutex mutex_;
    std::deque<Task> tasks_ DNVME_GUARDED_BY(mutex_);
    bool closed_ DNVME_GUARDED_BY(mutex_) = false;
};

/// Delivers a result to a waiting thread. Delivers stopping() if it is destroyed without a result.
template <class T>
class Answer {
  public:
    Answer() = default;
    Answer(const Answer&) = delete;
    Answer& operator=(const Answer&) = delete;
    ~Answer() {
        if (!given_) {
            promise_.set_value(stopping());
        }
    }

    std::future<Result<T>> future() { return promise_.get_future(); }
    void give(Result<T> answer) {
        given_ = true;
        promise_.set_value(std::move(answer));
    }

  private:
    std::promise<Result<T>> promise_;
    bool given_ = false;
};

template <class T>
Result<T> StateThread::ask(std::function<Result<T>()> question) {
    auto answer = std::make_shared<Answer<T>>();
    auto future = answer->future();
    post(
        [answer = std::move(answer), question = std::move(question)] { answer->give(question()); });
    return future.get();
}

}  // namespace dnvme::daemon
