"""Prints those of the texts that are in the writable memory of a process's children. Arguments: PARENT PROVIDER TEXT..."""

import contextlib
import pathlib
import sys

parent, provider, *texts = sys.argv[1:]
for process in pathlib.Path('/proc').glob('[0-9]*'):
    # A process may have ended since it was listed, and a region may have been unmapped.
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        is_child = f'\nPPid:\t{parent}\n' in (process / 'status').read_text()
        if not is_child or f'terraform-provider-{provider}'.encode() not in (process / 'cmdline').read_bytes():
            continue
        with open(process / 'mem', 'rb', buffering=0) as memory:
            for addresses, permissions, *_ in map(str.split, (process / 'maps').read_text().splitlines()):
                start, end = (int(address, 16) for address in addresses.split('-'))
                with contextlib.suppress(OSError):
                    if permissions.startswith('rw'):
                        memory.seek(start)
                        region = memory.read(end - start)
                        print(*(text for text in texts if text.encode() in region), sep='\n')
