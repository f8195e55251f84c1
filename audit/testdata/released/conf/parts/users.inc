authorization: {
  default_permissions: {publish: "$JS.API.STREAM.PURGE.S", subscribe: {allow: "_INBOX.>", deny: "_INBOX.x.>"}}
  users: [
    {user: ann, password: "not-a-real-password"}
    {nkey: UDJT2UIKUOVNDIJRBLWL6RNDLGZDOEE7SL2H63C2SPYJWVUQ72ZHYI2P, permissions: {subscribe: "svc.*", allow_responses: true}}
  ]
}
