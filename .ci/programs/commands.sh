# A command that works alone works the same under conch lock and conch lead.
# Packages: util-linux

[ "$(conch lock su -- su nobody -s /bin/sh -c id)" = "$(su nobody -s /bin/sh -c id)" ] || fail "su differs under Conch"
