programs:
  helper:
    command: [sh, -c, 'exec cotalctl agent --creds "$COTAL_CREDS"']
    agent: {subscribe: [team], allowPublish: [team]}
