<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Luna for nodes</short>
  <description>What nodes ask of a head of Luna: DNS, DHCP, TFTP, boot scripts and images. Enable it in the zone of the provisioning network.</description>
  <port protocol="udp" port="53"/>
  <port protocol="tcp" port="53"/>
  <port protocol="udp" port="67"/>
  <port protocol="udp" port="69"/>
  <port protocol="udp" port="547"/>
  <port protocol="tcp" port="7050"/>
  <port protocol="tcp" port="7052-7200"/>
</service>
