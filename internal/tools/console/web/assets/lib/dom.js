// Builds elements. A child that is not an element becomes a text node, so data can never become markup.

const present = (children) => children.flat(Infinity).filter((child) => child != null && child !== false);

/**
 * Returns an element for a tag with classes, such as "td.number". A plain object may come before the children. It has
 * attributes, listeners such as onclick, and a style. Children that are null or false are left out.
 */
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = document.createElement(tag || 'div');
  element.classList.add(...classes.filter(Boolean));
  const hasAttributes = children[0]?.constructor === Object;
  for (const [name, value] of Object.entries(hasAttributes ? children.shift() : {})) {
    if (name.startsWith('on')) element.addEventListener(name.slice(2), value);
    else if (name === 'style') Object.assign(element.style, value);
    else if (value != null && value !== false) element.setAttribute(name, value);
  }
  return fill(element, children);
}

export function svg(tag, attributes, ...children) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return fill(element, children);
}

/** Replaces the children of an element, and returns it. */
export function fill(element, ...children) {
  element.replaceChildren();
  for (const child of present(children)) element.append(child);
  return element;
}

export const button = (label, onclick, kind = '') => h(`button.${kind}`, { type: 'button', onclick }, label);

/** Attributes that stop the browser and a phone's keyboard from correcting what is typed. */
export const verbatim = { spellcheck: 'false', autocomplete: 'off', autocapitalize: 'off', autocorrect: 'off' };

export const input = (label, value = '', more = {}) =>
  h('input', { 'aria-label': label, placeholder: label, value, ...verbatim, ...more });

/** choices has values, or pairs of a value and its text. */
export function select(label, choices, chosen, onchange = () => {}) {
  const option = (choice) => {
    const [value, text = value] = [choice].flat();
    return h('option', { value, selected: String(value) === String(chosen) }, text);
  };
  return h('select', { 'aria-label': label, onchange: (event) => onchange(event.target.value) }, choices.map(option));
}

/** A row of controls, in which Enter calls submit. */
export function form(submit, ...children) {
  const onsubmit = (event) => {
    event.preventDefault();
    submit();
  };
  return h('form.bar', { onsubmit }, children);
}

/** Has the browser save a blob as a file. */
export function save(name, blob) {
  const href = URL.createObjectURL(blob);
  h('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
