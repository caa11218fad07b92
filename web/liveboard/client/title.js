// The name under which a board is saved.

export const UNTITLED = "Untitled";
const RANDOM_ROOM = /^([a-z2-7]{16}|landing-[0-9a-f]{32})$/;

/** Up to 0.2.0, a board that was made without a title got its random id as one. @param {{title?: string, room: string}} board */
export function titleOf({ title, room }) {
  const name = title || room;
  return name === room && RANDOM_ROOM.test(room) ? UNTITLED : name;
}
