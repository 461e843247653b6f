import * as z from "zod";

export const Order = z.object({
  id: z.string().regex(/^[\w-]{1,64}$/),
  email: z.email(),
  amount: z.number().positive(),
});

export const queues = {
  orders: "orders.new",
  invoices: "orders.invoices",
  reminders: "orders.reminders",
  attachments: "orders.attachments",
};
