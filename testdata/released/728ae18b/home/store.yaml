# The second version has a line for the consumer audit, and lacks the lines that end in "outlet".
policy: store
accounts: [main, outlet]
streams:
  ORDERS: {subjects: orders.>}
profiles:
  ops: {expires: 36500d, manage: all}
  billing: {expires: 36500d, consume: {stream: ORDERS}}
  keeper: {expires: 36500d, account: outlet, manage: all} # outlet
users:
  ops: [olga]
  billing: [eu]
  keeper: [kim] # outlet
