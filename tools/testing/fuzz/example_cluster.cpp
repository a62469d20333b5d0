// SPDX-License-Identifier: Apache-2.0
#include "example_cluster.h"

#include <google/protobuf/text_format.h>

#include "base/uuid.h"
#include "dnvme/v1/keys.pb.h"
#include "operations/intent.h"
#include "store/codec.h"
#include "store/notes.h"

namespace dnvme::fuzz {

namespace {

template <class Message>
Message from_text(const std::string& text) {
    Message message;
    require(google::protobuf::TextFormat::ParseFromString(text, &message), text);
    return message;
}

/// Records requests and applies them on n1. It does not wait for the other nodes.
class Builder {
  public:
    Builder(store::Store& store, sys::Simulator& n1)
        : store_(store), n1_(n1), agent_(store, n1, {.node = "n1"}) {
        agent_.use_keys(example_keys(store::load(store)->cluster.self.uuid()));
    }

    template <class Request>
    void run(Result<daemon::Intent> (*verb)(const daemon::Context&, const Request&),
             const std::string& request) {
        store::Loaded loaded = store::load(store_).value();
        agent_.note_keys(loaded.cluster);
        const auto intent =
            verb({loaded.cluster, n1_.disks(), n1_.heads(), agent_.node(), loaded.statuses},
                 from_text<Request>(request));
        require(intent.has_value(), intent ? "" : intent.error().message());
        for (const auto& step : intent->pre_commit_steps) {
            require(step.run().has_value(), step.sentence);
        }
        store::Change change(loaded);
        for (const auto& edit : intent->edits) {
            daemon::apply(change, edit);
        }
        require(change.commit(store_).has_value(), request);
        agent_.reconcile();
    }

  private:
    store::Store& store_;
    sys::Simulator& n1_;
    daemon::Agent agent_;
};

void publish_status(store::Store& store, const std::string& node) {
    const model::Cluster cluster = store::load(store)->cluster;
    v1::NodeStatus status;
    status.set_schema_version(store::kStatusVersion);
    status.set_node(node);
    status.mutable_keys()->add_key_ids(*example_keys(cluster.self.uuid())->ids().begin());
    for (const auto& [name, disk] : cluster.disks) {
        if (disk.node() == node) {
            v1::FoundDisk& found = *status.add_disks();
            found.set_uuid(disk.uuid());
            found.set_path(disk.path());
        }
    }
    require(store.transact({}, {{store::status_key(node), status.SerializeAsString()}}).has_value(),
            "publish a status");
}

void add_remote_disk(store::Store& store, const std::string& node, int number) {
    const store::Loaded loaded = store::load(store).value();
    v1::Disk disk = loaded.cluster.disks.begin()->second;
    disk.set_uuid(make_uuid());
    disk.set_node(node);
    disk.set_name(fmt::format("{}-sim{}", node, number));
    require(store::Change(loaded).put(disk).commit(store).has_value(), "add a disk");
}

/// The message that the value of @p entry contains, or null if it is not known.
std::unique_ptr<google::protobuf::Message> parse_value(const v1::BackupRecord& entry) {
    std::unique_ptr<google::protobuf::Message> message;
    if (store::is_record(entry.key())) {
        message = std::make_unique<v1::Record>();
    } else {
        message = std::make_unique<v1::NodeStatus>();
    }
    return message->ParseFromString(entry.value()) ? std::move(message) : nullptr;
}

}  // namespace

std::shared_ptr<const keys::KeyRing> example_keys(const std::string& cluster_uuid) {
    v1::ClusterKeyList list;
    v1::ClusterKey& key = *list.add_keys();
    key.set_cluster(cluster_uuid);
    key.set_generation(1);
    key.set_key(std::string(32, 'k'));
    auto ring = std::make_shared<keys::KeyRing>();
    require(ring->merge(keys::Secret(list.SerializeAsString())).has_value(), "add the key");
    return ring;
}

void add_nodes(store::Store& store, sys::Simulator& n1) {
    Builder builder(store, n1);
    for (const int number : {1, 2, 3}) {
        const std::string node = fmt::format("n{}", number);
        publish_status(store, node);
        builder.run(daemon::create_node,
                    fmt::format("name: '{}' portals {{ address: '192.0.2.{}' port: 4420 }} "
                                "labels {{ key: 'site' value: 's{}' }}",
                                node, number, number % 2));
        for (int disk = 0; disk < (number == 1 ? 4 : 2); ++disk) {
            number == 1 ? builder.run(daemon::create_disk, fmt::format("path: '/dev/sim{}'", disk))
                        : add_remote_disk(store, node, disk);
        }
        publish_status(store, node);
    }
    builder.run(daemon::create_host, "name: 'h1' nqn: 'nqn.2026-01.org.example:h1'");
}

void add_example(store::Store& store, sys::Simulator& n1, int number) {
    Builder builder(store, n1);
    const auto volume = [&](const std::string& name, const std::string& options) {
        builder.run(daemon::create_volume,
                    fmt::format("name: '{}' size_bytes: 1073741824 {}", name, options));
    };
    const std::string local = " placement { rules: 'node=n1' }";
    switch (number) {
        case 0:
            volume("mirror", "node: 'n1'");
            builder.run(daemon::attach_volume, "volume: 'mirror' host: 'h1'");
            break;
        case 1:
            volume("origin", "legs: 2 thin: true" + local);
            builder.run(daemon::create_snapshot, "volumes: 'origin' name: 's1'");
            volume("clone", "source: 'origin@s1'");
            volume("independent", "source: 'origin@s1' independent: true");
            break;
        case 2:
            volume("parity", "redundancy: REDUNDANCY_RAID5" + local);
            builder.run(daemon::resize_volume, "name: 'parity' add_bytes: 1073741824");
            builder.run(daemon::scrub_volume, "name: 'parity'");
            break;
        case 3:
            volume("multi", "legs: 2 actives: 2 mode: MODE_ACTIVE_ACTIVE");
            break;
        case 4:
            volume("secret", "redundancy: REDUNDANCY_NONE encrypt: true tls: TLS_HOSTS" + local);
            builder.run(daemon::create_host,
                        "name: 'h2' nqn: 'nqn.2026-01.org.example:h2' authenticate: true");
            builder.run(daemon::attach_volume, "volume: 'secret' host: 'h2'");
            break;
        default:
            builder.run(daemon::create_head, "name: 'head'");
            builder.run(daemon::create_path,
                        "head: 'head' path { name: 'a' device: '/dev/simns0' }");
    }
}

std::unique_ptr<sys::Simulator> machine_for(store::Store& store) {
    auto machine = std::make_unique<sys::Simulator>();
    if (const auto loaded = store::load(store)) {
        for (const auto& [name, disk] : loaded->cluster.disks) {
            if (disk.node() == "n1") {
                (void)machine->disks().write_label(disk.path(), disk.uuid(),
                                                   loaded->cluster.self.uuid());
            }
        }
    }
    return machine;
}

v1::BackupContents contents_of(store::Store& store) {
    v1::BackupContents contents;
    contents.mutable_header()->set_cluster_uuid(store::load(store)->cluster.self.uuid());
    const store::Snapshot all = store.list(store::kRoot).value();
    for (const store::Entry& entry : all.entries) {
        if (!store::is_note(entry.key)) {
            v1::BackupRecord& record = *contents.add_records();
            record.set_key(entry.key);
            record.set_value(entry.value);
        }
    }
    return contents;
}

std::vector<std::string> example_contents() {
    std::vector<std::string> all;
    for (int number = 0; number < kExamples; ++number) {
        const auto store = store::open_sqlite(":memory:").value();
        sys::Simulator n1;
        add_nodes(*store, n1);
        add_example(*store, n1, number);
        all.push_back(contents_of(*store).SerializeAsString());
    }
    return all;
}

Words words_of(const v1::BackupContents& contents) {
    Words words{""};
    for (const v1::BackupRecord& entry : contents.records()) {
        if (const auto message = parse_value(entry)) {
            collect_words(*message, words);
        }
    }
    return words;
}

std::string mutate_contents(std::string input, Random& random) {
    v1::BackupContents contents;
    if (!contents.ParseFromString(input) || contents.records().empty()) {
        return mutate_bytes(std::move(input));
    }
    // Long records are chosen more often.
    const auto any = [&] { return static_cast<int>(random() % contents.records_size()); };
    const int index = std::max({any(), any(), any()}, [&](int one, int other) {
        return contents.records(one).value().size() < contents.records(other).value().size();
    });
    v1::BackupRecord& entry = *contents.mutable_records(index);
    const auto message = parse_value(entry);
    if (!message || random() % 32 == 0) {
        mutate_field(contents, {}, random);
    } else if (random() % 32 == 0) {
        contents.mutable_records()->DeleteSubrange(index, 1);
    } else {
        mutate_field(*message, words_of(contents), random);
        entry.set_value(message->SerializeAsString());
    }
    return contents.SerializeAsString();
}

}  // namespace dnvme::fuzz
