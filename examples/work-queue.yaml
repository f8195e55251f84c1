# A work queue: several workers share one consumer, and each job goes to one of them. No worker can change the consumer.
#
#   cotalctl apply work-queue.yaml
#   cotalctl mint worker -o worker1.creds
policy: jobs
streams:
  JOBS: {subjects: jobs.>, retention: workqueue}   # a job is deleted once it is acknowledged
profiles:
  producer:
    publish: jobs.>
  worker:
    consume: {stream: JOBS, consumer: workers, create: false}   # apply creates the consumer
tests:
  producer:
    can: [publish jobs.resize]
    cannot: [subscribe jobs.>]
  worker:
    can: [consume JOBS]
