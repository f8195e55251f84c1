plugin:                           # an instance of cotalctl cbqs serve; it has one credential in each account
  trust: single-purpose
  lifetime: {class: standing, default: 24h, max: 30d}
  inbox: "_INBOX_plugin.{connId}"   # a common first token lets the writer answer a standby
  cite: "§3"
