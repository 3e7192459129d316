# Three peers that form an encrypted cluster, a job and a crontab. docs/containers.md says how to
# build the images and create the secrets.
name: conch-cluster

x-peer: &peer
  image: conch:local
  secrets: [invitation]
  restart: always # Podman starts only these containers again after a reboot.
  stop_grace_period: 30s # A voter may need 25 seconds to hand over.
  read_only: true
  cap_drop: ["ALL"]
  security_opt: ["no-new-privileges:true"]

services:
  conch-0:
    <<: *peer
    command: ["peer", "--invitation-file", "/run/secrets/invitation", "--name", "conch-0", "--dir", "/var/lib/conch"]
    volumes: ["state-0:/var/lib/conch"]
    environment: &socket {CONCH_ADDR: "unix:/var/lib/conch/conch.sock"} # for the health check and docker compose exec

  conch-1:
    <<: *peer
    command: ["peer", "--invitation-file", "/run/secrets/invitation", "--name", "conch-1", "--dir", "/var/lib/conch"]
    volumes: ["state-1:/var/lib/conch"]
    environment: *socket

  conch-2:
    <<: *peer
    command: ["peer", "--invitation-file", "/run/secrets/invitation", "--name", "conch-2", "--dir", "/var/lib/conch"]
    volumes: ["state-2:/var/lib/conch"]
    environment: *socket

  # The credential is from: conch invite --client jobs --locks 'nightly-*' --rights take
  # It names all peers, so the job keeps its lock when one of them stops.
  job:
    profiles: [job] # It runs only with: docker compose run --rm job
    image: conch-job:local
    command: ["conch", "lock", "nightly-report", "--wait", "1m", "--", "sh", "-c", "echo inside, with token $$CONCH_TOKEN"]
    environment: {CONCH_CREDENTIAL_FILE: /run/secrets/jobs}
    secrets: [jobs]
    stop_grace_period: 15s # Podman would otherwise kill the job at once.
    read_only: true
    cap_drop: ["ALL"]
    security_opt: ["no-new-privileges:true"]

  # The credential is from: conch invite --client shop --locks 'shop/*' --rights take
  cron:
    profiles: [cron] # It starts only with: docker compose up cron
    image: conch-job:local
    command: ["conch", "cron", "shop", "/etc/conch/cron/shop"]
    volumes: ["./cron:/etc/conch/cron:ro"] # A mount of only the file would miss its replacement.
    environment: {CONCH_CREDENTIAL_FILE: /run/secrets/shop}
    secrets: [shop]
    deploy: {replicas: 2}
    restart: always
    stop_grace_period: 2m # --drain, which is 20 seconds, and 100 seconds more in which the runs are ended
    read_only: true
    tmpfs: [/tmp] # msmtp and many jobs need temporary files.
    cap_drop: ["ALL"]
    security_opt: ["no-new-privileges:true"]

secrets:
  invitation: {file: secrets/invitation}
  jobs: {file: secrets/jobs}
  shop: {file: secrets/shop}

volumes:
  state-0:
  state-1:
  state-2:
