# A Celery worker with three processes. Its broker ends with the container.
redis-server --port 0 --unixsocket broker.sock --save '' --daemonize yes
exec python -m celery -A shop.worker worker --concurrency 3 --without-mingle --without-gossip
