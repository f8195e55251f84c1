policy: portal
accounts: [main, ledger]
buckets:
  logins: {account: ledger}
profiles:
  web: {publish: "chat.{user}"}
  guest: {publish: "lobby.{user}"}
  login-reader: {expires: 36500d, account: ledger, kv: logins}
  login-writer: {account: ledger, kv: {bucket: logins, do: write}}
