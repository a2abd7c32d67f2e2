// The node's stream of server-sent events. An EventSource cannot send the token.

import {request} from './token.js';

// follow calls onOpen for each new stream, and onEvent with the name and the data of each event. It
// reconnects a second after the stream has ended or failed.
export async function follow(onOpen, onEvent) {
  for (;;) {
    const response = await request('live').catch(() => null);
    if (response?.ok) {
      onOpen();
      await read(response.body, onEvent);
    }
    await new Promise(resume => setTimeout(resume, 1e3));
  }
}

async function read(body, onEvent) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ;) {
    const {value, done} = await reader.read().catch(() => ({done: true}));
    if (done) return;
    const events = (rest + value).split('\n\n');
    rest = events.pop();
    for (const event of events) {
      const [, name, data] = event.match(/^event: (\w+)\ndata: (.*)$/s) || [];
      try {
        if (name) onEvent(name, JSON.parse(data));
      } catch (error) {
        reportError(error); // a later event may render
      }
    }
  }
}
