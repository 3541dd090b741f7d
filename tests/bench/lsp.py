#!/usr/bin/env python3
"""The language server on a root with the AWS provider: the time until completions and diagnostics arrive, and its memory. Needs Linux."""
import argparse
import json
import os
import statistics
import subprocess
import tempfile
import time

from measure import run

HEAD = 'package bench\n\nimport aws "pravo.dev/providers/hashicorp/aws"\n\n$aws: aws.#Provider & {region: "eu-west-1"}\n'
GROUP = '''
vpc_N: $aws.#Resource.aws_vpc & {
	cidr_block: "10.0.0.0/16"
	tags: Name: "vpc-N"
}
subnet_N: $aws.#Resource.aws_subnet & {
	vpc_id:     vpc_N.id
	cidr_block: "10.0.1.0/24"
}
group_N: $aws.#Resource.aws_security_group & {
	name:   "group-N"
	vpc_id: vpc_N.id
}
bucket_N: $aws.#Resource.aws_s3_bucket & {
	bucket: "bucket-N"
}
server_N: $aws.#Resource.aws_instance & {
	ami:           "ami-N"
	instance_type: "t3.micro"
	subnet_id:     subnet_N.id
	vpc_security_group_ids: [group_N.id]
	tags: Bucket: bucket_N.bucket
}
'''
COMPLETIONS = {'types': 'x: $aws.#Resource.', 'attributes': 'x: $aws.#Resource.aws_instance & {', 'references': 'x: ', 'members': 'x: server_0.'}
# Slightly longer than the server's pause, so that an evaluation is under way.
PAUSE = 0.06


class Editor:
    """Has one document open, and edits its last line."""

    def __init__(self, pravo, root, environment, text):
        self.server = subprocess.Popen([pravo, 'lsp'], stdin=subprocess.PIPE, stdout=subprocess.PIPE, env={**os.environ, **environment})
        self.uri, self.line, self.length, self.count = f'file://{root}/main.cue', text.count('\n'), 0, 0
        self.request('initialize', {'capabilities': {}})
        self.version = 0
        self.send(method='textDocument/didOpen', params={'textDocument': {'uri': self.uri, 'version': 0, 'languageId': 'cue', 'text': text}})

    def send(self, **message):
        body = json.dumps({'jsonrpc': '2.0', **message}).encode()
        self.server.stdin.write(b'Content-Length: %d\r\n\r\n%s' % (len(body), body))
        self.server.stdin.flush()

    def receive(self, is_awaited):
        while True:
            length = int(self.server.stdout.readline().split(b':')[1])
            message = json.loads(self.server.stdout.read(length + 2))
            if is_awaited(message):
                return message

    def request(self, method, params):
        self.count += 1
        self.send(id=self.count, method=method, params=params)
        return self.receive(lambda message: message.get('id') == self.count)['result']

    def type(self, line):
        self.version += 1
        change = {'range': {'start': {'line': self.line, 'character': 0}, 'end': {'line': self.line, 'character': self.length}}, 'text': line}
        self.length = len(line)
        self.send(method='textDocument/didChange', params={'textDocument': {'uri': self.uri, 'version': self.version}, 'contentChanges': [change]})

    def diagnostics(self):
        return self.receive(lambda message: message.get('params', {}).get('version') == self.version)['params']['diagnostics']

    def complete(self):
        position = {'line': self.line, 'character': self.length}
        assert self.request('textDocument/completion', {'textDocument': {'uri': self.uri}, 'position': position})

    def peak_megabytes(self):
        with open(f'/proc/{self.server.pid}/status') as status:
            return next(int(line.split()[1]) for line in status if line.startswith('VmHWM')) / 1024


def show(what, times, action, prepare=lambda index: None):
    spent = []
    for index in range(times):
        prepare(index)
        begun = time.monotonic()
        action(index)
        spent.append((time.monotonic() - begun) * 1000)
    print(f'| {what} | {statistics.median(spent):.0f} ms | {max(spent):.0f} ms |', flush=True)


def measure(editor, times, edits):
    def check(line, errors):
        editor.type(line)
        found = editor.diagnostics()
        assert len(found) == errors, found

    def complete(line):
        editor.type(line)
        editor.complete()

    def start_evaluation(index):
        editor.type(f'x: {index}')
        time.sleep(PAUSE)

    print('| | median | slowest |\n|---|---|---|')
    show('diagnostics after opening', 1, lambda _: editor.diagnostics())
    show('diagnostics, valid', times, lambda index: check(f'x: {index}', 0))
    show('diagnostics, misspelt attribute', times, lambda index: check(f'vpc_0: cidr_blok: "{index}"', 1))
    for what, line in COMPLETIONS.items():
        show(f'completion of {what}', times, lambda index: complete(' ' * index + line))
    show('completion of types during an evaluation', times, lambda _: complete(COMPLETIONS['types']), start_evaluation)
    print(f'\nPeak memory: {editor.peak_megabytes():.0f} MB', flush=True)
    for index in range(edits):
        if index % 10:
            complete(f'x{index}: server_0.')
        else:
            check(f'x: {index}', 0)
    print(f'Peak memory after {edits} more edits, a tenth of them evaluated: {editor.peak_megabytes():.0f} MB')


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('pravo', type=os.path.abspath)
    parser.add_argument('mirror', type=os.path.abspath, help='a provider directory that has hashicorp/aws')
    parser.add_argument('--resources', type=int, default=500)
    parser.add_argument('--times', type=int, default=21)
    parser.add_argument('--edits', type=int, default=3000)
    options = parser.parse_args()
    text = HEAD + ''.join(GROUP.replace('_N', f'_{index}').replace('-N', f'-{index}') for index in range(options.resources // 5))
    with tempfile.TemporaryDirectory() as root:
        environment = {
            'PRAVO_CACHE_DIR': os.path.join(root, '.cache'),
            'TF_CLI_CONFIG_FILE': os.path.abspath(os.path.join(os.path.dirname(__file__), '../terraformrc')),
        }
        with open(os.path.join(root, 'main.cue'), 'w') as file:
            file.write(text)
        run([options.pravo, 'init', '--approve', '--provider-dir', options.mirror], root, environment)
        editor = Editor(options.pravo, root, environment, text)
        with editor.server:
            measure(editor, options.times, options.edits)


if __name__ == '__main__':
    main()
