# SPDX-License-Identifier: Apache-2.0
"""The client. It derives the calls from the descriptors of the .proto files."""

import importlib
import math
import os
import time
import uuid
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import closing, suppress
from types import SimpleNamespace
from typing import Any, NamedTuple, TypeVar

from google.protobuf import descriptor_pb2  # type: ignore[import, import-untyped]

from dnvme import errors
from dnvme.context import Context, FilePath
from dnvme.nodes import Failover, Node, open_nodes, open_socket

#: A protobuf message.
Message = Any
_T = TypeVar("_T")

DEFAULT_SOCKET = "/run/dnvme/dnvmed.sock"
# The daemons remember a request id for an hour. A later retry would apply the change again.
_LONGEST_CHANGE_S = 3000
_QUERY_ATTEMPT_S = 20
_CHANGE_ATTEMPT_S = 150
# The longest time for which a daemon is asked to wait for a job or an event.
_WAIT_S = 10
_POLL_S = 1
# How often the context is brought up to date, and how long that may delay a call.
_FOLLOW_PERIOD_S = 600
_FOLLOW_ATTEMPT_S = 5


class _Method(NamedTuple):
    path: str
    request: Any
    response: Any
    is_stream: bool


def _load(file: str) -> Iterator[Any]:
    """Yields the generated modules of a .proto file and of those that it imports, itself last."""
    module = importlib.import_module(file.removesuffix(".proto").replace("/", ".") + "_pb2")
    for dependency in module.DESCRIPTOR.dependencies:
        yield from _load(dependency.name)
    yield module


def _is_stream(rpc: Any) -> bool:
    file = descriptor_pb2.FileDescriptorProto.FromString(rpc.containing_service.file.serialized_pb)
    return any(method.name == rpc.name and (method.server_streaming or method.client_streaming)
               for service in file.service for method in service.method)


_MODULES = [module for file in ("access", "monitoring", "api")
            for module in _load(f"dnvme/v1/{file}.proto")]
#: All messages, enums and enum values of the API, such as api.Health and api.HEALTH_OK.
api: Any = SimpleNamespace(**{name: value for module in _MODULES
                              for name, value in vars(module).items() if name[0].isupper()})
_METHODS = {rpc.name: _Method(f"/{service.full_name}/{rpc.name}", getattr(api, rpc.input_type.name),
                              getattr(api, rpc.output_type.name), _is_stream(rpc))
            for module in _MODULES for service in module.DESCRIPTOR.services_by_name.values()
            for rpc in service.methods}


def job_id(kind: str, object_uuid: str) -> str:
    """Returns the id of a job, such as job_id("flatten", view.volume.uuid)."""
    return f"{kind.lower()}:{object_uuid}"


class Client:
    """A connection to a cluster. It is thread-safe, and can be used as a context manager.

    Give the path of either a Unix `socket` or a `context` file. Without both, the client uses
    $DNVME_CONTEXT, $DNVME_SOCKET or the default socket, as dnvmectl does. A context follows the
    nodes and the certificate authority of the cluster, and its file is updated if it is writable.

    After a TransientError, a call is repeated on the next node of the context, until
    `query_timeout` or `change_timeout` has expired. Both are in seconds.

    A volume, a snapshot or a host can be given by name or by uuid. The keyword arguments `fields`
    are further fields of the request in api.proto, and the arguments of change().
    """

    def __init__(self, *, socket: FilePath | None = None, context: FilePath | None = None,
                 query_timeout: float = 60, change_timeout: float = 600) -> None:
        if socket is not None and context is not None:
            raise ValueError("give either a socket or a context file")
        if change_timeout > _LONGEST_CHANGE_S:
            raise ValueError(f"change_timeout must be at most {_LONGEST_CHANGE_S} seconds")
        if socket is None and context is None:
            context = os.environ.get("DNVME_CONTEXT") or None
        if socket is None:
            socket = os.environ.get("DNVME_SOCKET") or DEFAULT_SOCKET
        self._context = None if context is None else Context(context)
        self._follow_at = -math.inf
        self._failover = Failover(open_nodes(self._context) if self._context
                                  else open_socket(socket))
        self._query_timeout = query_timeout
        self._change_timeout = change_timeout

    def close(self) -> None:
        """Closes the connections. Changes that have started continue."""
        for node in self._failover.nodes:
            node.channel.close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def call(self, method: str, /, **fields: Any) -> Message:
        """Makes a call with one response, such as call("GetStatus"). Only queries are retried."""
        rpc = _METHODS[method]
        if rpc.is_stream:
            raise errors.InvalidArgument(f"{method} is a stream, which call() does not support")
        request = rpc.request(**fields)

        def attempt(node: Node, timeout: float) -> Message:
            (response,) = node.send(rpc, request, timeout)
            return response

        if method.startswith(("Get", "List", "Wait")):
            return self._retry(attempt, self._query_timeout, _QUERY_ATTEMPT_S)
        return self._attempt_once(attempt)

    def change(self, method: str, /, *, request_id: str | None = None,
               on_event: Callable[[Message], None] | None = None, **fields: Any) -> Message:
        """Makes a change, such as change("DrainNode", name="n1"), and waits until it is complete.

        Returns the view of the object, None after a delete, or the Plan with dry_run=True.
        `on_event` gets each Event of each attempt, such as the plan with its warnings.

        The change gets a random request id, so that retries apply it only once. Pass `request_id`
        to extend that guarantee to a restart of the caller. Calls without such a field are not
        retried.
        """
        rpc = _METHODS[method]
        if rpc.response is not api.Event:
            if request_id:
                raise errors.InvalidArgument(f"{method} does not take a request id")
            return self.call(method, **fields)
        request = rpc.request(**fields)
        if method in ("CreateDisk", "CreateHead") and len(self._failover.nodes) > 1 \
                and not request.node:
            raise errors.InvalidArgument("the default node depends on the connection: set 'node'")

        def attempt(node: Node, timeout: float) -> Message:
            with closing(node.send(rpc, request, timeout)) as events:
                return _result_of(events, "plan" if getattr(request, "dry_run", False) else "",
                                  on_event)

        if not hasattr(request, "request_id"):
            if request_id:
                raise errors.InvalidArgument(f"{method} does not take a request id")
            return self._attempt_once(attempt)
        request.request_id = request_id or str(uuid.uuid4())
        try:
            return self._retry(attempt, self._change_timeout, _CHANGE_ATTEMPT_S)
        except errors.Error as error:
            error.request_id = request.request_id
            raise

    def _retry(self, attempt: Callable[[Node, float], _T], timeout: float,
               per_attempt: float) -> _T:
        result = self._failover.retry(attempt, timeout, per_attempt)
        if self._context and time.monotonic() >= self._follow_at:
            self._follow_at = time.monotonic() + _FOLLOW_PERIOD_S
            with suppress(errors.Error):
                self._follow_cluster(self._context)
        return result

    def _follow_cluster(self, context: Context) -> None:
        def ask(node: Node) -> Message:
            (info,) = node.send(_METHODS["GetInfo"], api.GetInfoRequest(), _FOLLOW_ATTEMPT_S)
            return info.context

        node = self._failover.current
        if context.follow(node.endpoint, ask(node)):
            self._failover.replace(open_nodes(context), node.endpoint)
            ask(self._failover.current)  # tells the cluster which certificate is in use

    def _attempt_once(self, attempt: Callable[[Node, float], Message]) -> Message:
        self.call("GetInfo")  # selects a node that works
        return attempt(self._failover.current, self._change_timeout)

    def iterate(self, method: str, /, page_size: int = 500, **fields: Any) -> Iterator[Message]:
        """Yields the objects of a list, such as iterate("ListDisks"), and fetches it in pages."""
        if hasattr(_METHODS[method].request(), "page_size"):
            fields["page_size"] = page_size
        while True:
            page = self.call(method, **fields)
            yield from getattr(page, method.removeprefix("List").lower())
            fields["page_token"] = getattr(page, "next_page_token", "")
            if not fields["page_token"]:
                return

    def volumes(self, labels: Mapping[str, str] | None = None) -> Iterator[Message]:
        """Yields the VolumeView of each volume that has all `labels`, by name."""
        return self.iterate("ListVolumes", labels=labels)

    def snapshots(self, volume: str | None = None,
                  labels: Mapping[str, str] | None = None) -> Iterator[Message]:
        """Yields the SnapshotView of each snapshot, or of those of `volume`, oldest first."""
        names = [] if volume is None else [volume]
        return self.iterate("ListSnapshots", names=names, labels=labels)

    def hosts(self) -> Iterator[Message]:
        """Yields the HostView of each host, by name."""
        return self.iterate("ListHosts")

    def jobs(self, with_ended: bool = False) -> Iterator[Message]:
        """Yields each Job that is in progress, and with `with_ended` then those that have ended."""
        return self.iterate("ListJobs", all=with_ended)

    def get_volume(self, volume: str) -> Message:
        """Returns a VolumeView."""
        return self.call("ListVolumes", names=[volume]).volumes[0]

    def get_snapshot(self, snapshot: str) -> Message:
        """Returns a SnapshotView. The name of a snapshot is "VOLUME@NAME"."""
        for view in self.iterate("ListSnapshots", names=[snapshot]):
            if snapshot in (view.snapshot.name, view.snapshot.uuid):
                return view
        raise errors.NotFound(f"snapshot '{snapshot}' does not exist")

    def get_host(self, host: str) -> Message:
        """Returns a HostView."""
        return self.call("ListHosts", names=[host]).hosts[0]

    def host_secret(self, host: str) -> str:
        """Returns the DH-HMAC-CHAP secret of a host, or "" if the host does not authenticate."""
        return str(self.call("GetHostSecret", name=host).dhchap_secret)

    def create_volume(self, name: str, size_bytes: int = 0, **fields: Any) -> Message:
        """Creates a volume, or with `source` a clone, and returns its VolumeView."""
        return self.change("CreateVolume", name=name, size_bytes=size_bytes, **fields)

    def resize_volume(self, volume: str, size_bytes: int = 0, **fields: Any) -> Message:
        """Grows a volume to `size_bytes` or by `add_bytes`, and returns its VolumeView."""
        return self.change("ResizeVolume", name=volume, size_bytes=size_bytes, **fields)

    def delete_volume(self, volume: str, **fields: Any) -> Message:
        """Deletes a volume. Its snapshots and clones are kept."""
        return self.change("DeleteVolume", name=volume, **fields)

    def attach_volume(self, volume: str, host: str, **fields: Any) -> Message:
        """Gives a host access to a volume or a snapshot. The VolumeView has the controllers."""
        return self.change("AttachVolume", volume=volume, host=host, **fields)

    def detach_volume(self, volume: str, host: str, **fields: Any) -> Message:
        """Revokes the access of a host, which must have disconnected unless `force` is set."""
        return self.change("DetachVolume", volume=volume, host=host, **fields)

    def create_snapshot(self, volumes: str | Iterable[str], name: str, **fields: Any) -> Message:
        """Takes snapshots of one or several volumes at one instant. Returns a SnapshotList."""
        return self.change("CreateSnapshot", name=name,
                           volumes=[volumes] if isinstance(volumes, str) else volumes, **fields)

    def delete_snapshot(self, snapshot: str, **fields: Any) -> Message:
        """Deletes a snapshot. Its clones are kept."""
        return self.change("DeleteSnapshot", name=snapshot, **fields)

    def create_host(self, name: str, nqn: str, **fields: Any) -> Message:
        """Registers a host and returns its HostView."""
        return self.change("CreateHost", name=name, nqn=nqn, **fields)

    def delete_host(self, host: str, **fields: Any) -> Message:
        """Deletes a host that has no attached volumes."""
        return self.change("DeleteHost", name=host, **fields)

    def wait_job(self, job: str, timeout: float = math.inf,
                 on_progress: Callable[[list[Message]], None] | None = None) -> list[Message]:
        """Waits until the job with the id `job` has ended; see job_id().

        Returns the ended Job messages that the cluster keeps, with their state and result.
        `on_progress` gets the Job messages that are left. Raises DeadlineExceeded after `timeout`.
        """
        deadline = time.monotonic() + timeout
        wait_s = 0
        while left := (answer := self.call("WaitJob", id=job, timeout_s=wait_s)).jobs:
            if on_progress:
                on_progress(list(left))
            if time.monotonic() >= deadline:
                raise errors.DeadlineExceeded(f"job {job} did not end in time, and continues")
            time.sleep(_POLL_S)  # a busy daemon does not wait
            wait_s = int(max(0, min(_WAIT_S, self._query_timeout / 2, deadline - time.monotonic())))
        return list(answer.ended)

    def cancel_job(self, job: str, **fields: Any) -> Message:
        """Cancels the job with the id `job`. Raises FailedPrecondition if that is not possible."""
        return self.change("CancelJob", id=job, **fields)

    def events(self, resume_token: str = "", follow: bool = True) -> Iterator[Message]:
        """Yields each ClusterEvent after `resume_token`, or from the oldest that the node has.

        With `follow`, the iterator waits for new events. It resumes on another node after a
        failure, and may then repeat events. Raises OutOfRange if events would be missing.
        """
        while True:
            # Events are fetched in batches, so that a slow consumer cannot exceed a deadline.
            batch = self._events_after(resume_token)
            yield from batch
            if not follow:
                return
            if batch:
                resume_token = batch[-1].resume_token
            else:
                self._wait_for_event(resume_token)

    def _events_after(self, token: str) -> list[Message]:
        refused: set[Node] = set()

        def attempt(node: Node, timeout: float) -> list[Message]:
            # A node that cannot reach the store would report no events and no error.
            list(node.send(_METHODS["GetInfo"], api.GetInfoRequest(), timeout))
            try:
                return list(node.send(_METHODS["WatchEvents"],
                                      api.WatchEventsRequest(resume_token=token), timeout))
            except errors.OutOfRange as error:
                if node in refused:  # All other nodes were tried since.
                    raise
                refused.add(node)
                raise errors.TransientError(*error.args) from None

        return self._retry(attempt, self._query_timeout, _QUERY_ATTEMPT_S)

    def _wait_for_event(self, token: str) -> None:
        request = api.WatchEventsRequest(follow=True, resume_token=token)
        stream = self._failover.current.send(_METHODS["WatchEvents"], request, _WAIT_S)
        try:
            with closing(stream):
                next(stream)
        except errors.DeadlineExceeded:
            pass
        except (errors.Error, StopIteration):
            time.sleep(_POLL_S)  # The next batch reports an error that persists.


def _result_of(events: Iterable[Message], wanted: str,
               on_event: Callable[[Message], None] | None) -> Message:
    """Returns the body of the last event that is an object, or of the kind `wanted`."""
    result = None
    for event in events:
        if on_event:
            on_event(event)
        kind = event.WhichOneof("body")
        if kind == wanted or kind not in (None, "plan", "step"):
            result = getattr(event, kind)
    return result
