policy: portal
accounts: [main, ledger]
buckets:
  logins: {account: ledger}
profiles:
  web:
    publish: "chat.{user}"
  login-reader:
    account: ledger
    kv: logins
  login-writer:
    account: ledger
    kv: {bucket: logins, do: write}
  login-admin:
    account: system
    request: [$SYS.REQ.SERVER.PING.JSZ, $SYS.REQ.SERVER.PING.STATSZ, $SYS.REQ.ACCOUNT.*.CONNZ, $SYS.REQ.SERVER.*.KICK]
