policy: portal
profiles:
  web:
    publish: "chat.{user}"
