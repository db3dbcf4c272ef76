# RuboCop's default rules, without its limits on the size of methods.
AllCops:
  TargetRubyVersion: 3.1
  NewCops: disable
  SuggestExtensions: false
Metrics:
  Enabled: false
Style/Documentation:
  Enabled: false
