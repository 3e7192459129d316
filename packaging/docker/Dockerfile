# An image with one static program and nothing else; docs/containers.md says how to use it.
#   docker build -f packaging/docker/Dockerfile -t conch:local .
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN mkdir -p /out/state /out/run && \
    CGO_ENABLED=0 go build -trimpath -tags=grpcnotrace -ldflags="-s -w" -o /out/conch ./cmd/conch && \
    go run ./packaging/licenses linux "$(go env GOARCH)" >/out/LICENSES.txt

# For jobs that need a shell: conch lock NAME -- CMD.
FROM alpine:3.25 AS job
COPY --from=build /out/conch /usr/local/bin/conch
COPY --from=build /out/LICENSES.txt /usr/share/doc/conch/
USER 65532:65532
ENV CONCH_ADDR=unix:/run/conch/conch.sock

# A peer needs no shell, no certificates, no time zones and no /tmp: so there are none to
# keep up to date.
FROM scratch AS peer
COPY --from=build /out/conch /out/LICENSES.txt /
COPY --from=build --chown=65532:65532 /out/state /var/lib/conch
COPY --from=build --chown=65532:65532 /out/run /run/conch
USER 65532:65532
ENV CONCH_ADDR=unix:/run/conch/conch.sock
EXPOSE 7400 7420
# That the peer answers; whether it reaches a majority is no reason to restart it.
HEALTHCHECK --interval=10s --timeout=6s --start-period=10s --retries=3 CMD ["/conch", "peers"]
ENTRYPOINT ["/conch"]
CMD ["peer", "--config", "/etc/conch/conch.toml", "--dir", "/var/lib/conch", "--socket", "/run/conch/conch.sock"]
# conch version says the same; a label can be read without starting the image.
ARG VERSION=unknown
LABEL org.opencontainers.image.title="Conch" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.source="https://github.com/conchlock/conch"
