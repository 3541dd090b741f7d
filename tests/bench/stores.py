#!/usr/bin/env python3
"""Stores for remote states on loopback, and a proxy that cuts connections to them.

usage: stores.py moto|seaweedfs|postgres        starts one, prints its port, and stops it when stdin ends

S3 has the bucket `infra` (with versions on moto) and the credentials test/test; PostgreSQL has the user `pravo` with the password `test`.
"""
import contextlib
import hashlib
import hmac
import http.client
import json
import os
import pathlib
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

KINDS = ['moto', 'seaweedfs', 'postgres']
HOST = '127.0.0.1'
RESERVED: list[socket.socket] = []


def isolate():
    """Gives this process and its children the credentials of these stores, and no others."""
    for name in [name for name in os.environ if name.startswith(('AWS_', 'PG'))]:
        del os.environ[name]
    os.environ.update(AWS_ACCESS_KEY_ID='test', AWS_SECRET_ACCESS_KEY='test', AWS_EC2_METADATA_DISABLED='true', AWS_CONFIG_FILE=os.devnull,
                      AWS_SHARED_CREDENTIALS_FILE=os.devnull, NO_PROXY=HOST, CHECKPOINT_DISABLE='1',
                      TF_CLI_CONFIG_FILE=str(pathlib.Path(__file__).resolve().parents[1] / 'terraformrc'))


def postgres_url(port):
    return f'postgres://pravo:test@{HOST}:{port}/postgres?sslmode=disable'


def settings(kind, port, name):
    """What stands in `$settings.state`."""
    if kind == 'postgres':
        return f'postgres: {{url: "{postgres_url(port)}", name: "{name}"}}'
    return f's3: {{bucket: "infra", key: "{name}", region: "us-east-1", endpoint: "http://{HOST}:{port}"}}'


def reserve_ports(count: int) -> list[int]:
    """Ports that stay bound until this process ends, so that only a server that names one and sets SO_REUSEADDR gets it."""
    holders = [socket.socket() for _ in range(count)]
    for holder in holders:
        holder.bind((HOST, 0))
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    RESERVED.extend(holders)
    return [holder.getsockname()[1] for holder in holders]


def put(port, path, query='', body=b''):
    """A signed request to S3; whether it succeeded."""
    now, digest = time.strftime('%Y%m%dT%H%M%SZ', time.gmtime()), hashlib.sha256(body).hexdigest()
    headers = {'host': f'{HOST}:{port}', 'x-amz-content-sha256': digest, 'x-amz-date': now}
    scope, names, key = f'{now[:8]}/us-east-1/s3/aws4_request', ';'.join(headers), b'AWS4test'
    request = '\n'.join(['PUT', path, query, *(f'{name}:{value}' for name, value in headers.items()), '', names, digest])
    for part in [*scope.split('/'), '\n'.join(['AWS4-HMAC-SHA256', now, scope, hashlib.sha256(request.encode()).hexdigest()])]:
        key = hmac.digest(key, part.encode(), 'sha256')
    headers['authorization'] = f'AWS4-HMAC-SHA256 Credential=test/{scope}, SignedHeaders={names}, Signature={key.hex()}'
    with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=60)) as connection:
        connection.request('PUT', f'{path}?{query}', body, headers)
        return connection.getresponse().status in (200, 409)


def moto(_, port, streams):
    versions = b'<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'
    server = subprocess.Popen(['moto_server', '-H', HOST, '-p', str(port)], **streams)
    return server, lambda: put(port, '/infra') and put(port, '/infra', 'versioning=', versions)


def seaweedfs(directory, port, streams):
    identity = {'name': 'admin', 'credentials': [{'accessKey': 'test', 'secretKey': 'test'}], 'actions': ['Admin', 'Read', 'Write', 'List']}
    (directory / 's3.json').write_text(json.dumps({'identities': [identity]}))
    others = ['s3.port.grpc', *(f'{part}.port{grpc}' for part in ('master', 'volume', 'filer') for grpc in ('', '.grpc'))]
    server = subprocess.Popen(['weed', 'server', f'-ip={HOST}', f'-ip.bind={HOST}', '-dir=.', '-master.telemetry=false', '-master.volumeSizeLimitMB=64',
                               '-volume.max=100', '-filer.localSocket=filer.sock', '-s3', '-s3.config=s3.json', '-s3.localSocket=s3.sock',
                               f'-s3.port={port}', '-s3.port.iceberg=0', *(f'-{name}={free}' for name, free in zip(others, reserve_ports(len(others))))],
                              cwd=directory, **streams)
    return server, lambda: put(port, '/infra') and put(port, '/infra/ready', body=b'ready')


def postgres(directory, port, streams):
    # PostgreSQL does not run as root.
    user = 'nobody' if os.getuid() == 0 else None
    if user:
        shutil.chown(directory, user)
    (directory / 'password').write_text('test')
    subprocess.run(['initdb', '-D', 'data', '-U', 'pravo', '--pwfile=password', '--auth=scram-sha-256', '--no-sync'], cwd=directory, user=user, check=True, stdout=subprocess.DEVNULL)
    server = subprocess.Popen(['postgres', '-D', 'data', '-h', HOST, '-p', str(port), '-k', ''], cwd=directory, user=user, **streams)
    status = directory / 'data/postmaster.pid'
    return server, lambda: status.exists() and 'ready' in status.read_text()


@contextlib.contextmanager
def running(kind):
    """The port of a store that is ready."""
    [port], deadline = reserve_ports(1), time.monotonic() + 300
    with tempfile.TemporaryDirectory() as directory, tempfile.TemporaryFile() as log:
        streams = dict(stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        has_started = False
        server, is_ready = {'moto': moto, 'seaweedfs': seaweedfs, 'postgres': postgres}[kind](pathlib.Path(directory), port, streams)
        try:
            while not is_ready():
                if server.poll() is not None or time.monotonic() > deadline:
                    raise SystemExit(f'{kind} does not start')
                time.sleep(0.2)
            has_started = True
            yield port
        finally:
            if not has_started or server.poll() is not None:
                log.seek(0)
                sys.stderr.buffer.writelines(log.readlines()[-30:])
            server.send_signal(signal.SIGQUIT if kind == 'postgres' else signal.SIGKILL)
            server.wait()


class Proxy:
    """Passes connections on to a store. `passes` is asked before each piece, in either direction; where it says no, the connection is cut."""

    def __init__(self, store):
        self.store, self.listener = store, socket.create_server((HOST, 0))
        self.port, self.passes = self.listener.getsockname()[1], lambda _: True
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            threading.Thread(target=self.relay, args=[self.listener.accept()[0]], daemon=True).start()

    def relay(self, client):
        with contextlib.suppress(OSError), client, socket.create_connection((HOST, self.store)) as server:
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                source = select.select([client, server], [], [])[0][0]
                piece = source.recv(1 << 16)
                if not piece or not self.passes(piece):
                    return
                (server if source is client else client).sendall(piece)


if __name__ == '__main__':
    isolate()
    with running(sys.argv[1]) as listening:
        print(listening, flush=True)
        sys.stdin.read()
