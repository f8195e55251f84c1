writer:
  lifetime: 36500d
  params:
    user: user
