# The manual's recipes for a leader and a lock in a Python service, under gunicorn and uvicorn.
# Packages: gunicorn python3-apscheduler python3-django python3-fastapi python3-gevent python3-pytest python3-uvicorn

# The tests start peers of their own, whose sockets need short paths.
TMPDIR=/dev/shm CONCH_TESTS=deep CONCH_BINARY=$(command -v conch) \
	python3 -m pytest -q -p no:cacheprovider "$root/clients/python/tests/programs/test_services.py"
