<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>org.haarbiter</groupId><artifactId>packaging-parent</artifactId><version>1.0.0-rc.2</version>
    <relativePath>../scripts/packages</relativePath>
  </parent>
  <artifactId>ha-cli</artifactId>
  <name>HA Arbiter: hactl</name>

  <properties>
    <package.component>cli</package.component>
    <package.command>hactl</package.command>
    <package.tool>make-certs.sh</package.tool>
    <package.command-directory>bin</package.command-directory>
    <package.samples>ansible/**/*.yml</package.samples>
    <package.more-samples>endpoints/*.yaml</package.more-samples>
  </properties>

  <dependencies>
    <dependency><groupId>org.haarbiter</groupId><artifactId>ha-common</artifactId></dependency>
    <!-- The checks and planners of 'inspect'. No other command loads them. -->
    <dependency><groupId>org.haarbiter</groupId><artifactId>ha-agent</artifactId></dependency>
    <!-- Built into the program, see below. -->
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId><scope>provided</scope></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>org.snakeyaml</groupId><artifactId>snakeyaml-engine</artifactId></dependency>
    <dependency><groupId>com.github.freva</groupId><artifactId>ascii-table</artifactId></dependency>
    <!-- Without a binding, SLF4J prints a warning on standard error. -->
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><scope>runtime</scope></dependency>
    <!-- The tests call a real admin server with a real arbiter. -->
    <dependency><groupId>org.haarbiter</groupId><artifactId>ha-master</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>ha-master</artifactId><type>test-jar</type><scope>test</scope></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>ha-common</artifactId><type>test-jar</type><scope>test</scope></dependency>
  </dependencies>

  <build>
    <resources>
      <!-- The source of hactl explain. -->
      <resource><directory>../docs/reference</directory><includes><include>problem-codes.md</include></includes></resource>
    </resources>
    <plugins>
      <!--
        Picocli's class files have the Java 5 format, which a CDS archive cannot hold; loading them takes a fifth of hactl's
        run time. So it is compiled from its published source.
      -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <!-- Only the tests' ha-master needs these, but Maven gives them the scope runtime. -->
            <id>lib</id>
            <configuration><excludeArtifactIds>netty-transport-classes-epoll,netty-transport-native-epoll</excludeArtifactIds></configuration>
          </execution>
          <execution>
            <id>picocli</id><phase>generate-resources</phase><goals><goal>unpack</goal></goals>
            <configuration>
              <artifactItems>
                <artifactItem>
                  <groupId>info.picocli</groupId><artifactId>picocli</artifactId><classifier>sources</classifier>
                  <includes>picocli/CommandLine.java,picocli/AutoComplete.java</includes>
                  <outputDirectory>${project.build.directory}/picocli</outputDirectory>
                </artifactItem>
              </artifactItems>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-compiler-plugin</artifactId>
        <executions>
          <execution>
            <id>picocli</id><phase>process-resources</phase><goals><goal>compile</goal></goals>
            <configuration>
              <compileSourceRoots><root>${project.build.directory}/picocli</root></compileSourceRoots>
              <showWarnings>false</showWarnings>
              <proc>none</proc>
              <annotationProcessorPaths combine.self="override"/>
              <compilerArgs combine.self="override"><arg>-XDstringConcat=inline</arg></compilerArgs>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <id>packages</id>
      <build>
        <plugins>
          <!-- Manual pages and the completion script are generated from the commands. -->
          <plugin>
            <groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><version>3.8.1</version>
            <executions>
              <execution>
                <id>manual</id><phase>prepare-package</phase><goals><goal>java</goal></goals>
                <configuration>
                  <mainClass>org.haarbiter.cli.command.ManPages</mainClass>
                  <arguments>
                    <argument>${project.build.directory}/manual</argument>
                    <argument>${package.version}</argument>
                    <argument>${project.build.outputTimestamp}</argument>
                  </arguments>
                </configuration>
              </execution>
            </executions>
          </plugin>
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
          <plugin><groupId>com.google.cloud.tools</groupId><artifactId>jib-maven-plugin</artifactId></plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
