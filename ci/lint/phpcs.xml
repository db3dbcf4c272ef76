<?xml version="1.0"?>
<ruleset name="Lockstep">
  <description>PHP's syntax check and PSR-12, without the rules that forbid a program in one file.</description>
  <rule ref="Generic.PHP.Syntax"/>
  <rule ref="PSR12">
    <exclude name="PSR1.Files.SideEffects"/>
    <exclude name="PSR1.Classes.ClassDeclaration"/>
  </rule>
</ruleset>
