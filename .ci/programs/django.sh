# Django under gunicorn, with each kind of worker, and with and without --preload.
# Packages: gunicorn python3-django python3-gevent python3-pytest

# The tests start peers of their own, whose sockets need short paths.
TMPDIR=/dev/shm CONCH_TESTS=deep CONCH_BINARY=$(command -v conch) \
	python3 -m pytest -q -p no:cacheprovider "$root/clients/python/tests/programs/test_django.py"
