# Build from the root of the repository:
#   docker build -f deploy/Dockerfile -t IMAGE .
FROM --platform=$BUILDPLATFORM golang:1.26 AS build
ARG TARGETOS TARGETARCH
WORKDIR /src
COPY . .
RUN mkdir -p /out/empty && CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -ldflags='-s -w' -o /out/node ./cmd/node

FROM scratch
COPY --from=build /out/node /node
# /data is for --data-dir. The command restore needs /tmp.
COPY --from=build --chown=65532:65532 /out/empty /data
COPY --from=build --chown=65532:65532 /out/empty /tmp
USER 65532:65532
ENTRYPOINT ["/node"]
