// A message to the renewal thread costs about as much as a request, and most grants end before their
// first renewal. So the main thread offers each grant in shared memory, and the renewal thread takes
// only those that it finds there in two sweeps.
//
// Invariant: an offer is either withdrawn or taken, and never both.
"use strict";

// An offer that finds no slot, or is too long for one, is refused.
const SLOTS = 256;
const SLOT_BYTES = 2048;

// These are the states of a slot. The main thread sets the first two, and the renewal thread the others.
const FREE = 0;
const OFFERED = 1;
const SEEN = 2;
const TAKEN = 3;

const WORD_BYTES = Int32Array.BYTES_PER_ELEMENT;
const HEAD_BYTES = (2 * SLOTS + 1) * WORD_BYTES;

/** Each of the two threads has a Board on the same memory. */
class Board {
  #states;
  #lengths;
  #isSweepDue;
  #texts;
  #free = Array.from({ length: SLOTS }, (_, slot) => slot);

  constructor(memory = new SharedArrayBuffer(HEAD_BYTES + SLOTS * SLOT_BYTES)) {
    this.memory = memory;
    this.#states = new Int32Array(memory, 0, SLOTS);
    this.#lengths = new Int32Array(memory, SLOTS * WORD_BYTES, SLOTS);
    this.#isSweepDue = new Int32Array(memory, 2 * SLOTS * WORD_BYTES, 1);
    this.#texts = Buffer.from(memory, HEAD_BYTES);
  }

  /**
   * Returns the slot of the offer, or undefined if it is refused.
   * @param {string} text
   */
  offer(text) {
    const slot = Buffer.byteLength(text) <= SLOT_BYTES ? this.#free.pop() : undefined;
    if (slot === undefined) return undefined;
    this.#lengths[slot] = this.#texts.write(text, slot * SLOT_BYTES, SLOT_BYTES);
    Atomics.store(this.#states, slot, OFFERED);
    return slot;
  }

  /** Returns whether the caller must ask for a sweep. Call it after each offer. */
  needsSweep() {
    return Atomics.exchange(this.#isSweepDue, 0, 1) === 0;
  }

  /**
   * Frees the slot. Returns false if its offer was taken.
   * @param {number} slot
   */
  withdraw(slot) {
    this.#free.push(slot);
    return Atomics.exchange(this.#states, slot, FREE) !== TAKEN;
  }

  /**
   * Takes the offers that the last sweep has seen. Returns whether the caller must sweep again.
   * @param {(text: string) => void} take
   */
  sweep(take) {
    Atomics.store(this.#isSweepDue, 0, 0); // first, so that an offer behind the loop asks again
    let hasSeen = false;
    for (let slot = 0; slot < SLOTS; slot++) {
      const state = Atomics.compareExchange(this.#states, slot, OFFERED, SEEN);
      hasSeen ||= state === OFFERED;
      if (state !== SEEN) continue;
      const start = slot * SLOT_BYTES;
      const copy = Buffer.from(this.#texts.subarray(start, start + this.#lengths[slot]));
      // The copy is whole if the slot is still SEEN, because a new offer would have changed that.
      if (Atomics.compareExchange(this.#states, slot, SEEN, TAKEN) === SEEN) take(copy.toString());
    }
    if (hasSeen) Atomics.store(this.#isSweepDue, 0, 1);
    return hasSeen;
  }
}

module.exports = { Board, SLOTS, SLOT_BYTES };
