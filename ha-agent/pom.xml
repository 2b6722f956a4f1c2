<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>org.haarbiter</groupId><artifactId>packaging-parent</artifactId><version>1.0.0-rc.2</version>
    <relativePath>../scripts/packages</relativePath>
  </parent>
  <artifactId>ha-agent</artifactId>
  <name>HA Arbiter: agent beside a database server</name>

  <properties>
    <package.component>agent</package.component>
    <package.tool>archive-classes.sh</package.tool>
    <package.server-samples>*</package.server-samples>
    <package.routing-samples>*</package.routing-samples>
  </properties>

  <dependencies>
    <dependency><groupId>org.haarbiter</groupId><artifactId>ha-common</artifactId></dependency>
    <dependency><groupId>net.java.dev.jna</groupId><artifactId>jna</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>com.mysql</groupId><artifactId>mysql-connector-j</artifactId></dependency>
    <dependency><groupId>redis.clients</groupId><artifactId>jedis</artifactId></dependency>
    <dependency><groupId>io.prometheus</groupId><artifactId>simpleclient</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>ha-common</artifactId><type>test-jar</type><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId></plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <id>packages</id>
      <build>
        <plugins>
          <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-assembly-plugin</artifactId></plugin>
          <plugin><groupId>org.vafer</groupId><artifactId>jdeb</artifactId></plugin>
          <plugin><groupId>de.dentrassi.maven</groupId><artifactId>rpm</artifactId></plugin>
          <plugin><groupId>org.cyclonedx</groupId><artifactId>cyclonedx-maven-plugin</artifactId></plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <id>images</id>
      <build>
        <plugins>
          <plugin>
            <groupId>com.google.cloud.tools</groupId><artifactId>jib-maven-plugin</artifactId>
            <configuration>
              <container>
                <args><arg>--config</arg><arg>/etc/ha-arbiter/ha-agent.yaml</arg></args>
                <environment>
                  <HA_HEALTH_URL>http://{host}:9201/liveness</HA_HEALTH_URL>
                  <HA_AGENT_WATCHDOG_REQUIRED>true</HA_AGENT_WATCHDOG_REQUIRED>
                </environment>
              </container>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
