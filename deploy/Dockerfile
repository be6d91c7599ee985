# Build from the root of the repository: docker build -f deploy/Dockerfile -t elanus:0.1.0 .
FROM maven:3.10-eclipse-temurin-25 AS build
WORKDIR /src
COPY . .
RUN mvn -B -ntp -Dmaven.test.skip -pl dist -am package
# Permissions are set in this stage, because changing them in a later layer would store every file again.
RUN install -D -m 755 -t /opt/elanus/bin bin/elanus deploy/healthcheck \
    && mv dist/target/elanus/lib /opt/elanus/ \
    && chmod -R a+rX /opt/elanus

# A JDK rather than a JRE, for the tools that diagnose a running server.
FROM eclipse-temurin:25-jdk
COPY --from=build /opt/elanus /opt/elanus
ENV PATH=/opt/elanus/bin:$PATH
# The cache is valid only for this JDK and these paths, so that of the build stage cannot be copied.
RUN elanus train \
    && chmod -R a+rX /opt/elanus/aot \
    && groupadd --gid 10001 elanus \
    && useradd --uid 10001 --gid 10001 --home-dir /var/lib/elanus --no-create-home elanus \
    && install -d -o elanus -g elanus -m 700 /var/lib/elanus

# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 10001:10001
WORKDIR /var/lib/elanus
VOLUME /var/lib/elanus
# The ports listen on loopback. ELANUS_PROXY_BIND requires authorization and a root password; see docs/guides/containers.md.
EXPOSE 19530 9091
HEALTHCHECK --interval=5s --timeout=3s --start-period=120s CMD ["healthcheck"]
ENTRYPOINT ["elanus"]
CMD ["standalone"]
