# Build from the repository's root: docker build -f deploy/Dockerfile -t highwater .
# See docs/deployment.md#docker.

FROM rust:1.95-bookworm AS build
WORKDIR /src
COPY . .
RUN cargo build --locked --release --bin highwater

FROM debian:bookworm-slim
# curl runs the health check.
RUN apt-get update \
    && apt-get install -y --no-install-recommends curl \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 10001 --user-group --no-create-home highwater \
    && install -d -o highwater -g highwater /var/lib/highwater
COPY --from=build /src/target/release/highwater /usr/local/bin/highwater
# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 10001:10001

# Without KAFKA_LISTENERS, the node opens the advertised ports on all interfaces.
ENV KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092
ENV KAFKA_LOG_DIRS=/var/lib/highwater
ENV KAFKA_METRICS_LISTEN=:9644

VOLUME /var/lib/highwater
EXPOSE 9092 9644
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["curl", "-fsS", "http://127.0.0.1:9644/ready"]
ENTRYPOINT ["highwater"]
CMD ["start", "--environment"]
