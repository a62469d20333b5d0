// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <utility>

#include "store/catalog.h"

namespace dnvme::store {

/// A CatalogStore that owns the store below it. Like the store of dnvmed, it allows partial runs.
class IndexedStore final : public CatalogStore {
  public:
    explicit IndexedStore(std::unique_ptr<Store> below)
        : CatalogStore(*below), below_(std::move(below)) {}

  private:
    const std::unique_ptr<Store> below_;
};

}  // namespace dnvme::store
