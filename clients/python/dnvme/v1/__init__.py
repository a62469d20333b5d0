# SPDX-License-Identifier: Apache-2.0
"""The messages of the API. The build generates one module for each .proto file, such as api_pb2."""
