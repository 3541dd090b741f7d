"""Creates the container `states` in Azurite's account `shop`. usage: azure_container.py PORT KEY"""

import base64
import hmac
import sys
from email.utils import formatdate
from http import HTTPStatus
from http.client import HTTPSConnection

port, key = sys.argv[1:]
headers = {"x-ms-date": formatdate(usegmt=True), "x-ms-version": "2023-11-03"}

# A signature covers eleven standard headers, of which this request has none.
lines = ["PUT", *[""] * 11, *(f"{name}:{value}" for name, value in headers.items())]
signed = "\n".join([*lines, "/shop/shop/states", "restype:container"])
signature = hmac.digest(base64.b64decode(key), signed.encode(), "sha256")
headers["Authorization"] = f"SharedKey shop:{base64.b64encode(signature).decode()}"

connection = HTTPSConnection("127.0.0.1", int(port))
connection.request("PUT", "/shop/states?restype=container", headers=headers)
response = connection.getresponse()
if response.status != HTTPStatus.CREATED:
    sys.exit(response.read().decode())
