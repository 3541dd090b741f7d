"""Runs moto's server, and makes it keep the tags with which a bucket is created."""

from importlib import import_module
from typing import Any
from xml.etree import ElementTree

# The type checker's environment does not have moto.
S3Response = import_module("moto.s3.responses").S3Response
put_bucket = S3Response._bucket_response_put


def put_bucket_with_tags(
    self: Any,  # noqa: ANN401
    request: object,
    bucket_name: str,
    querystring: dict[str, object],
) -> object:
    response = put_bucket(self, request, bucket_name, querystring)
    if self.body and not querystring:
        elements = ElementTree.fromstring(self.body).iterfind(".//{*}Tag")
        if tags := {tag.findtext("{*}Key"): tag.findtext("{*}Value") for tag in elements}:
            self.backend.put_bucket_tagging(bucket_name, tags)
    return response


S3Response._bucket_response_put = put_bucket_with_tags
import_module("moto.server").main()
