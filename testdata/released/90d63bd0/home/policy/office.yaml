policy: office
profiles:
  printer: {subscribe: jobs}
