#!/usr/bin/python3
"""Runs pg_basebackup for Patroni, with a longer `wal_sender_timeout` than a replica gets.

The copy keeps its disk so busy that its stream of the log may fall silent, and a timeout would start the whole copy again.
"""

import os
import sys

if __name__ == "__main__":
    os.execvpe("pg_basebackup", ["pg_basebackup", *sys.argv[1:]], os.environ | {"PGOPTIONS": "-c wal_sender_timeout=5min"})
