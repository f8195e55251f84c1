streams:
  LOG: {name: "LOG_{space}", subjects: ["{P}.log.>"], allow_rollup_hdrs: true, cite: "§1"}
