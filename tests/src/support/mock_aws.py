"""Runs moto's server, with the changes that some tests need.

- It keeps the tags with which a bucket is created.
- It accepts a conditional write of an item that DynamoDB already has. On a busy machine, AWS's SDK
  repeats a request that has succeeded, and Terraform would then be refused by its own lock.
- The bucket `refusing` answers a conditional write with 501, as Backblaze B2 does, and the bucket
  `ignoring` overlooks the condition.
"""

from importlib import import_module
from typing import Any
from xml.etree import ElementTree

# The type checker's environment does not have moto.
S3Response = import_module("moto.s3.responses").S3Response
Table = import_module("moto.dynamodb.models.table").Table
put_bucket = S3Response._bucket_response_put
put_object = S3Response.put_object
put_item = Table.put_item

CONDITIONS = ("if-match", "if-none-match")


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


def put_object_without_conditions(self: Any) -> object:  # noqa: ANN401
    is_conditional = any(name in self.headers for name in CONDITIONS)
    if is_conditional and self.bucket_name == "refusing":
        return 501, {}, "<Error><Code>NotImplemented</Code><Message>No</Message></Error>"
    if is_conditional and self.bucket_name == "ignoring":
        others = [pair for pair in self.headers.items() if pair[0].lower() not in CONDITIONS]
        self.headers = import_module("werkzeug.datastructures").Headers(others)
    return put_object(self)


def put_item_once(
    self: Any,  # noqa: ANN401
    item: dict[str, object],
    *arguments: object,
    **options: object,
) -> object:
    for stored in self.all_items():
        if stored.to_json()["Attributes"] == item:
            return stored
    return put_item(self, item, *arguments, **options)


S3Response._bucket_response_put = put_bucket_with_tags
S3Response.put_object = put_object_without_conditions
Table.put_item = put_item_once
import_module("moto.server").main()
