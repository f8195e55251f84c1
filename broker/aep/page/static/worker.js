// Brings the page forward when its notification is tapped. It sees no request and stores nothing.
self.addEventListener('notificationclick', (/** @type {any} */ event) => {
  const { clients, registration } = /** @type {any} */ (self), address = event.notification.data;
  event.notification.close();
  event.waitUntil(clients.matchAll({ type: 'window', includeUncontrolled: true }).then((/** @type {any[]} */ all) => {
    const page = all.find(client => client.url.split('#')[0] === registration.scope);
    page?.postMessage(address);
    return page?.focus() ?? clients.openWindow(registration.scope + address);
  }));
});
