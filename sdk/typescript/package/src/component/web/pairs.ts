/** The ways to iterate over `Headers` and `FormData`. */
export abstract class Pairs<T> {
  abstract entries(): IterableIterator<[string, T]>;

  [Symbol.iterator](): IterableIterator<[string, T]> {
    return this.entries();
  }

  keys(): IterableIterator<string> {
    return Array.from(this, ([name]) => name).values();
  }

  values(): IterableIterator<T> {
    return Array.from(this, ([, value]) => value).values();
  }

  forEach(visit: (value: T, name: string, parent: this) => void, receiver?: unknown): void {
    for (const [name, value] of this) {
      visit.call(receiver, value, name, this);
    }
  }
}
