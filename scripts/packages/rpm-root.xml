<?xml version="1.0" encoding="UTF-8"?>
<assembly xmlns="http://maven.apache.org/ASSEMBLY/2.2.0"
          xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
          xsi:schemaLocation="http://maven.apache.org/ASSEMBLY/2.2.0 http://maven.apache.org/xsd/assembly-2.2.0.xsd">
  <!-- The files of tree.xml at their installed paths. The RPM plugin cannot map them itself, because it rejects missing directories. -->
  <id>rpm-root</id>
  <formats><format>dir</format></formats>
  <includeBaseDirectory>false</includeBaseDirectory>
  <files>
    <!-- Its action 'triggered' creates the CDS archive, and needs nothing from Debian. -->
    <file><source>${project.basedir}/src/packages/control/postinst</source><outputDirectory>usr/lib/ha-arbiter/${package.component}/bin</outputDirectory></file>
  </files>
  <fileSets>
    <fileSet>
      <directory>${package.tree}</directory><outputDirectory>usr/lib/ha-arbiter/${package.component}</outputDirectory>
      <includes><include>*.jar</include><include>lib/**</include><include>bin/**</include></includes>
    </fileSet>
    <fileSet><directory>${package.tree}/systemd</directory><outputDirectory>usr/lib/systemd/system</outputDirectory></fileSet>
    <fileSet><directory>${package.tree}/sysusers.d</directory><outputDirectory>usr/lib/sysusers.d</outputDirectory></fileSet>
    <fileSet><directory>${package.tree}/docs</directory><outputDirectory>usr/share/doc/${package.name}</outputDirectory></fileSet>
    <fileSet><directory>${package.tree}/man</directory><outputDirectory>usr/share/man/man1</outputDirectory></fileSet>
    <fileSet><directory>${package.tree}/completion</directory><outputDirectory>usr/share/bash-completion/completions</outputDirectory></fileSet>
    <fileSet><directory>${package.tree}/samples</directory><outputDirectory>etc/ha-arbiter/samples</outputDirectory></fileSet>
    <fileSet><directory>${package.tree}/default</directory><outputDirectory>etc/default</outputDirectory></fileSet>
  </fileSets>
</assembly>
