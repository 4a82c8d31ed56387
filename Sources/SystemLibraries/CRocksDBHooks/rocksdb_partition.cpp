#include "rocksdb_partition.h"

#include <rocksdb/sst_partitioner.h>

#include "options_handle.h"

namespace {

class Partitioner final : public rocksdb::SstPartitioner {
public:
    explicit Partitioner(uint64_t least_bytes) : least_bytes(least_bytes) {}

    const char *Name() const override { return "GulpPartitioner"; }

    rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest &request) override {
        const bool ends = request.current_output_file_size >= least_bytes && kind(*request.prev_user_key) != kind(*request.current_user_key);
        return ends ? rocksdb::kRequired : rocksdb::kNotRequired;
    }

    // A table that can move to the next level whole is not worth a rewrite.
    bool CanDoTrivialMove(const rocksdb::Slice &, const rocksdb::Slice &) override { return true; }

private:
    static char kind(const rocksdb::Slice &key) { return key.empty() ? 0 : key[0]; }

    const uint64_t least_bytes;
};

class Factory final : public rocksdb::SstPartitionerFactory {
public:
    explicit Factory(uint64_t least_bytes) : least_bytes(least_bytes) {}

    const char *Name() const override { return "GulpPartitionerFactory"; }

    std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(const rocksdb::SstPartitioner::Context &) const override {
        return std::make_unique<Partitioner>(least_bytes);
    }

private:
    const uint64_t least_bytes;
};

}  // namespace

void gulp_partition_tables(rocksdb_options_t *options, uint64_t least_bytes) {
    options->rep.sst_partitioner_factory = std::make_shared<Factory>(least_bytes);
}
