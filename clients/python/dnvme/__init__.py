# SPDX-License-Identifier: Apache-2.0
"""Client for the API of dnvme, a distributed NVMe block store.

    with dnvme.Client(context="operator.json") as client:
        view = client.create_volume("v1", 10 * 2**30, labels={"app": "db"})
        client.attach_volume(view.volume.uuid, "h1")

Results are the protobuf messages of api.proto. `dnvme.api` has their classes and enums.
"""

from dnvme.client import Client, api, job_id
from dnvme.errors import (Aborted, AlreadyExists, DeadlineExceeded, Error, FailedPrecondition,
                          InvalidArgument, NotFound, OutOfRange, PermissionDenied,
                          ResourceExhausted, TransientError, Unauthenticated, Unavailable)

__all__ = ["Aborted", "AlreadyExists", "Client", "DeadlineExceeded", "Error", "FailedPrecondition",
           "InvalidArgument", "NotFound", "OutOfRange", "PermissionDenied", "ResourceExhausted",
           "TransientError", "Unauthenticated", "Unavailable", "api", "job_id"]
