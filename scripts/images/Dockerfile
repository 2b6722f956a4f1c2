# The base of the three images; scripts/build-images.sh builds it, and Jib adds each program.
# It exists because Jib can neither run jlink nor set a health check.
ARG JDK_IMAGE
ARG OS_IMAGE

FROM ${JDK_IMAGE} AS runtime
# jdeps does not find the last module, which is loaded by reflection.
RUN jlink --output /opt/java --no-header-files --no-man-pages --exclude-files '**.debuginfo' --add-modules \
  java.logging,java.management,java.naming,java.net.http,java.security.sasl,java.sql,jdk.jfr,jdk.management,jdk.unsupported,jdk.net \
  && /opt/java/bin/java -Xshare:dump >/dev/null

FROM ${OS_IMAGE}
# RocksDB needs libstdc++, the health check curl, and the certificates of compose.yaml openssl.
# Any user may create a state directory in /var/lib/ha-arbiter.
# A new volume gets its owner from the image of the container that declares it, which for the servers' data is the watchdog's.
RUN apt-get update && apt-get install -y --no-install-recommends curl libstdc++6 openssl && apt-get clean && rm -rf /var/lib/apt/lists/* \
  && install -d -m 1777 /var/lib/ha-arbiter && install -d /etc/ha-arbiter && install -d -o 999 -g 999 /var/lib/mysql /data
# hactl records its user's name in the audit log.
RUN getent passwd 999 || echo 'ha-arbiter:x:999:999::/tmp:/usr/sbin/nologin' >>/etc/passwd
COPY --from=runtime /opt/java /opt/java
COPY LICENSE /usr/share/doc/ha-arbiter/copyright
COPY healthcheck /usr/local/bin/ha-healthcheck
RUN chmod 755 /usr/local/bin/ha-healthcheck
ENV JAVA_HOME=/opt/java
HEALTHCHECK --interval=5s --timeout=4s --start-period=2m CMD ["ha-healthcheck"]
