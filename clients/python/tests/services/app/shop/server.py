"""Stands for the server that an entrypoint starts. It must be process 1, to get the signals."""

import os

from shop.work import record

assert os.getpid() == 1
record("serves")
