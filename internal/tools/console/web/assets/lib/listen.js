/**
 * Subscribes, and yields batches of messages until the view or the subscription ends. The first batch is empty, and
 * says that the subscription stands. kind is channel, pattern or shard.
 */
export async function* listen(view, kind, channel) {
  const response = await view.request('listen', { kind, channel });
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  yield [];
  let rest = '';
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = (rest + part.value).split('\n');
    rest = lines.pop();
    yield lines.map((line) => JSON.parse(line));
  }
}
