#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A CSI client whose messages are dictionaries.

As a program, it makes the calls that arrive on a named pipe, because Python starts slowly in a
guest. Each line is a JSON list: a file for the answer, the socket, the method and the request.

    csi_client.py PIPE
"""

import json
import os
import subprocess
import sys
import tempfile
import threading
from pathlib import Path
from typing import Any

import grpc  # type: ignore[import, import-untyped]
from google.protobuf import descriptor_pb2, json_format  # type: ignore[import, import-untyped]
from google.protobuf import message_factory  # type: ignore[import, import-untyped]

PROTOS = Path(__file__).resolve().parents[4] / "user/proto"


def read_definition() -> Any:
    """Returns the FileDescriptorProto of csi.proto, after those that it imports."""
    with tempfile.NamedTemporaryFile() as output:
        subprocess.run(["protoc", f"-I{PROTOS}", "--include_imports", f"-o{output.name}",
                        "csi/csi.proto"], check=True)
        return descriptor_pb2.FileDescriptorSet.FromString(output.read()).file


FILES = read_definition()
MESSAGES = message_factory.GetMessages(FILES)
METHODS = {method.name: (f"/csi.v1.{service.name}/{method.name}", MESSAGES[method.input_type[1:]],
                         MESSAGES[method.output_type[1:]])
           for service in FILES[-1].service for method in service.method}


def call(socket: str, method: str, request: dict[str, Any]) -> tuple[str, Any]:
    """Returns "OK" and the response, or the name of the status code and the message."""
    path, request_type, response_type = METHODS[method]
    with grpc.insecure_channel(f"unix:{socket}",
                               [("grpc.use_local_subchannel_pool", 1)]) as channel:
        try:
            response = channel.unary_unary(
                path, request_type.SerializeToString, response_type.FromString)(
                    json_format.ParseDict(request, request_type()))
        except grpc.RpcError as error:
            return error.code().name, error.details()
    return "OK", json_format.MessageToDict(response, preserving_proto_field_name=True)


def answer(file: str, socket: str, method: str, request: dict[str, Any]) -> None:
    Path(file + ".new").write_text(json.dumps(call(socket, method, request)))
    os.rename(file + ".new", file)


if __name__ == "__main__":
    os.mkfifo(sys.argv[1])
    with open(os.open(sys.argv[1], os.O_RDWR)) as pipe:
        for line in pipe:
            threading.Thread(target=answer, args=json.loads(line)).start()
