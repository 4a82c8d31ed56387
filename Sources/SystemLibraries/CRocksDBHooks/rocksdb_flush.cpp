#include "rocksdb_flush.h"

#include <rocksdb/rate_limiter.h>

#include "options_handle.h"

namespace {

using Priority = rocksdb::Env::IOPriority;

/// A rate limiter that leaves the waiting to a callback.
class FlushObserver final : public rocksdb::RateLimiter {
public:
    FlushObserver(gulp_before_flush_write callback, void *context) : callback(callback), context(context) {}

    using RateLimiter::Request;

    void Request(const int64_t bytes, const Priority priority, rocksdb::Statistics *) override {
        // Only flushes write at this priority. Merges have a lower one.
        if (priority == rocksdb::Env::IO_HIGH) callback(context, bytes);
    }

    // It has no rate of its own, splits no write, and keeps no statistics.
    void SetBytesPerSecond(int64_t) override {}
    int64_t GetBytesPerSecond() const override { return 0; }
    int64_t GetSingleBurstBytes() const override { return INT32_MAX; }
    int64_t GetTotalBytesThrough(const Priority) const override { return 0; }
    int64_t GetTotalRequests(const Priority) const override { return 0; }

private:
    const gulp_before_flush_write callback;
    void *const context;
};

}  // namespace

void gulp_observe_flush_writes(rocksdb_options_t *options, gulp_before_flush_write callback, void *context) {
    options->rep.rate_limiter = std::make_shared<FlushObserver>(callback, context);
}
