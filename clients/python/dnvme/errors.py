# SPDX-License-Identifier: Apache-2.0
"""The exceptions of the client. They correspond to the status codes in api.proto."""


class Error(Exception):
    """A call failed. The message says why and what to do. INTERNAL has no subclass."""

    #: The id of the change that failed. Empty for other calls.
    request_id = ""


class InvalidArgument(Error):
    """The request is malformed, or its request id belongs to a different request."""


class NotFound(Error):
    """An object does not exist."""


class AlreadyExists(Error):
    """The name is in use, or the attachment exists."""


class FailedPrecondition(Error):
    """The request is not possible in the current state."""


class ResourceExhausted(Error):
    """There is not enough space."""


class OutOfRange(Error):
    """No node has all events since the resume token."""


class Unauthenticated(Error):
    """The credential has expired or was revoked."""


class PermissionDenied(Error):
    """The role of the credential does not permit the call."""


class TransientError(Error):
    """The call has no definite result. Repeat a change with `request_id` to learn its result."""


class Unavailable(TransientError):
    """The node is unreachable or has refused the certificate, or the connection was lost."""


class Aborted(TransientError):
    """The change conflicts with another or is still in progress, or the store is unreachable."""


class DeadlineExceeded(TransientError):
    """The timeout has expired. A change or a job continues."""


_CLASSES: dict[str, type[Error]] = {
    "INVALID_ARGUMENT": InvalidArgument, "NOT_FOUND": NotFound, "ALREADY_EXISTS": AlreadyExists,
    "FAILED_PRECONDITION": FailedPrecondition, "RESOURCE_EXHAUSTED": ResourceExhausted,
    "OUT_OF_RANGE": OutOfRange, "UNAUTHENTICATED": Unauthenticated,
    "PERMISSION_DENIED": PermissionDenied, "UNAVAILABLE": Unavailable, "CANCELLED": Unavailable,
    "ABORTED": Aborted, "DEADLINE_EXCEEDED": DeadlineExceeded, "UNKNOWN": TransientError}


def from_status(code: str, message: str) -> Error:
    """Returns the exception for the name of a gRPC status code."""
    return _CLASSES.get(code, Error)(message)
